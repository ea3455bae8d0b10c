import java.io.FileReader;
import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.GlobalKTable;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KGroupedStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.processor.StandbyUpdateListener;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.processor.TaskId;

/** The Streams application of kafka_streams.go. Its argument is a file of properties. */
public class Shop {
    public static void main(String[] args) throws Exception {
        Properties properties = new Properties();
        properties.load(new FileReader(args[0]));
        properties.put("default.key.serde", Serdes.StringSerde.class);
        properties.put("default.value.serde", Serdes.StringSerde.class);
        KafkaStreams streams = new KafkaStreams(topology(), properties);
        Progress progress = new Progress();
        streams.setGlobalStateRestoreListener(progress);
        streams.setStandbyUpdateListener(progress);
        streams.setStateListener((state, before) -> {
            if (state == KafkaStreams.State.ERROR) {
                Runtime.getRuntime().halt(1);
            }
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }

    static Topology topology() {
        StreamsBuilder builder = new StreamsBuilder();

        // The value of a click is its user.
        KGroupedStream<String, String> clicks = builder.<String, String>stream("clicks")
                .selectKey((key, user) -> user)
                .repartition(Repartitioned.as("by-user"))
                .groupByKey();
        clicks.count(Materialized.as("counts")).toStream().mapValues(count -> count.toString()).to("totals");
        clicks.windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofHours(1), Duration.ofDays(1)))
                .count(Materialized.as("windows"))
                .toStream()
                .map((window, count) -> KeyValue.pair(window.key() + "@" + window.window().start(), count.toString()))
                .to("hourly");

        // An order has its user, and a payment the name of its order, as the value.
        KTable<String, String> users = builder.table("users", Materialized.as("users"));
        GlobalKTable<String, String> regions = builder.globalTable("regions", Materialized.as("regions"));
        builder.<String, String>stream("orders")
                .join(builder.<String, String>stream("payments"), (user, order) -> user + " " + order,
                        JoinWindows.ofTimeDifferenceWithNoGrace(Duration.ofHours(1)))
                .selectKey((order, paid) -> paid.split(" ")[0])
                .leftJoin(users, (paid, version) -> paid + " " + version)
                .join(regions, (user, paid) -> user, (paid, region) -> paid + " " + region)
                .to("paid");
        return builder.build();
    }

    /** Prints "restored STORE RECORDS MILLISECONDS" for each partition of a store, and "standby STORE" for each update. */
    static class Progress implements StateRestoreListener, StandbyUpdateListener {
        private final Map<TopicPartition, Long> began = new ConcurrentHashMap<>();

        public void onRestoreStart(TopicPartition partition, String store, long from, long to) {
            began.put(partition, System.nanoTime());
        }

        public void onBatchRestored(TopicPartition partition, String store, long end, long records) {}

        public void onRestoreEnd(TopicPartition partition, String store, long records) {
            long now = System.nanoTime();
            System.out.println("restored " + store + " " + records + " " + (now - began.getOrDefault(partition, now)) / 1_000_000);
        }

        public void onUpdateStart(TopicPartition partition, String store, long from) {}

        public void onBatchLoaded(TopicPartition partition, String store, TaskId task, long batchEnd, long records, long end) {
            System.out.println("standby " + store);
        }

        public void onUpdateSuspended(TopicPartition partition, String store, long offset, long end, SuspendReason reason) {}
    }
}
