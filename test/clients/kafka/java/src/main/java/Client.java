import com.google.gson.Gson;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** The scenario of test/clients/kafka.go with Apache Kafka's own client. */
public class Client {
  static final byte[] FROM = "java".repeat(50).getBytes();
  static final Map<String, Object> settings = new HashMap<>();
  static Producer<String, String> producer;

  public static void main(String[] args) {
    settings.putAll(Map.of(
        "bootstrap.servers", args[0], "security.protocol", args[1].equals("sasl-tls") ? "SASL_SSL" : "SASL_PLAINTEXT",
        "ssl.truststore.type", "PEM", "ssl.truststore.location", System.getenv("CLIENT_CA"), "sasl.mechanism", "PLAIN",
        "sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username=iggy password=iggy;"));
    settings.putAll(Map.of("enable.idempotence", true, "batch.size", 512, "auto.offset.reset", "earliest",
        "enable.auto.commit", false, "session.timeout.ms", 6000, "heartbeat.interval.ms", 500));
    var facts = new HashMap<String, Object>(Map.of("step", args[2]));
    try {
      switch (args[2]) {
        case "login" -> Admin.create(settings).listTopics().names().get();
        case "create" -> facts.put("partitions", consumer("none").partitionsFor(made("created.created", 3)).size());
        case "send" -> facts.putAll(sendAndRead());
        case "offsets" -> facts.putAll(offsets());
        case "feed" -> feed();
        case "member" -> member();
        case "write" -> write();
        case "read" -> read();
        default -> throw new IllegalArgumentException(args[2]);
      }
    } catch (Exception e) {
      facts.put("error", e.toString());
    }
    say(facts);
  }

  static void say(Object facts) {
    System.out.println(new Gson().toJson(facts));
  }

  static String made(String topic, int partitions) throws Exception {
    try (var admin = Admin.create(settings)) {
      if (!admin.listTopics().names().get().contains(topic)) {
        admin.createTopics(List.of(new NewTopic(topic, Optional.of(partitions), Optional.empty()))).all().get();
      }
    }
    return topic;
  }

  static void sendHundred(String topic, Integer partition, String key, int first) throws Exception {
    if (producer == null) {
      producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }
    var sent = new ArrayList<Future<?>>();
    for (int n = first; n < first + 100; n++) {
      var record = new ProducerRecord<>(topic, partition, key, "" + n);
      record.headers().add("from", FROM);
      sent.add(producer.send(record));
    }
    for (var s : sent) {
      s.get();
    }
  }

  static Consumer<String, String> consumer(String group) {
    settings.put("group.id", group);
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  static Consumer<String, String> reader(String topic, int partitions) {
    var consumer = consumer(topic);
    consumer.assign(IntStream.range(0, partitions).mapToObj(p -> new TopicPartition(topic, p)).toList());
    return consumer;
  }

  static List<ConsumerRecord<String, String>> take(Consumer<String, String> consumer, int least) {
    var got = new ArrayList<ConsumerRecord<String, String>>();
    do {
      consumer.poll(Duration.ofMillis(100)).forEach(got::add);
    } while (got.size() < least);
    return got;
  }

  static List<Integer> numbers(List<ConsumerRecord<String, String>> records) {
    return records.stream().map(r -> Integer.valueOf(r.value())).toList();
  }

  static Map<String, Object> sendAndRead() throws Exception {
    var topic = made("sent.sent", 3);
    settings.put("batch.size", 8192); // Nodes compress only large batches.
    for (int batch = 0; batch < 100; batch++) {
      sendHundred(topic, null, "key-" + batch % 6, batch * 100);
    }
    var got = take(reader(topic, 3), 10_000);
    return Map.of(
        "partitions", IntStream.range(0, 3).mapToObj(p -> numbers(got.stream().filter(r -> r.partition() == p).toList())).toList(),
        "headers", got.stream().filter(r -> Arrays.equals(r.headers().lastHeader("from").value(), FROM)).count());
  }

  static Map<String, Object> offsets() throws Exception {
    var topic = made("stored.stored", 1);
    sendHundred(topic, 0, null, 0);
    var partition = new TopicPartition(topic, 0);
    consumer(topic).commitSync(Map.of(partition, new OffsetAndMetadata(42)));
    var next = reader(topic, 1);
    return Map.of("stored", next.committed(Set.of(partition)).get(partition).offset(), "next", numbers(take(next, 1)).get(0));
  }

  static void feed() throws Exception {
    var topic = made("shared.shared", 4);
    for (int p = 0; p < 4; p++) {
      sendHundred(topic, p, null, Integer.parseInt(System.getenv("CLIENT_FED")) + p * 100);
    }
  }

  static void member() {
    var consumer = consumer("members");
    consumer.subscribe(List.of("shared.shared"));
    while (true) {
      var got = take(consumer, 0);
      say(Map.of("read", numbers(got), "assigned", consumer.assignment().size()));
      if (!got.isEmpty()) {
        consumer.commitAsync();
      }
    }
  }

  static void write() throws Exception {
    var topic = made("written.written", 1);
    for (int n = 0; ; n += 100) {
      sendHundred(topic, 0, null, n);
      say(Map.of("acked", n + 100));
    }
  }

  static void read() {
    var consumer = reader("written.written", 1);
    while (true) {
      say(Map.of("read", numbers(take(consumer, 1))));
    }
  }
}
