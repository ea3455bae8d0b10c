import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The flow of flow_test.go for Kafka's Java client. Its arguments are the servers, the topic and its number of partitions. */
public class Flow {
  public static void main(String[] args) throws Exception {
    var settings = new Properties();
    settings.put("bootstrap.servers", args[0]);
    settings.put("security.protocol", "SASL_PLAINTEXT");
    settings.put("sasl.mechanism", "PLAIN");
    settings.put("sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"iggy\" password=\"iggy\";");
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    settings.put("group.id", "java");
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(args[1]));

    new Thread(() -> {
      while (true) {
        consumer.poll(Duration.ofSeconds(1)).forEach(r -> System.out.println(r.partition() + " " + r.value()));
      }
    }).start();
    while (true) {
      for (int partition = 0; partition < Integer.parseInt(args[2]); partition++) {
        producer.send(new ProducerRecord<>(args[1], partition, null, Long.toString(System.currentTimeMillis())), (stored, failure) -> {
          if (failure != null) {
            failure.printStackTrace();
            System.exit(1);
          }
        });
      }
      Thread.sleep(50);
    }
  }
}
