package shop;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Produced;

/** Counts equal orders, through a repartition topic and a changelog. Its argument is a file of properties. */
public final class Totals {
  private Totals() {}

  public static void main(String[] args) throws Exception {
    var properties = new Properties();
    try (var file = Files.newBufferedReader(Path.of(args[0]))) {
      properties.load(file);
    }
    var builder = new StreamsBuilder();
    builder
        .stream("shop.orders", Consumed.with(Serdes.String(), Serdes.String()))
        .groupBy((_, order) -> order, Grouped.with(Serdes.String(), Serdes.String()))
        .count()
        .toStream()
        .mapValues(String::valueOf)
        .to("shop.totals", Produced.with(Serdes.String(), Serdes.String()));
    new KafkaStreams(builder.build(), properties).start();
  }
}
