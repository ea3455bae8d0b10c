import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler;
import org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.security.scram.ScramLoginModule;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Makes the attempts of test/clients/kafka_sign_in.go, which describes the arguments and the output. */
public final class SignIn {
  private static final String USER = "app";
  private static final String TOPIC = "orders";
  private static final int PARTITIONS = 3;

  private SignIn() {}

  public static void main(String[] args) throws Exception {
    for (int i = 2; i < args.length; i += 3) {
      Map<String, Object> settings = credentials(args[i + 1], args[i + 2]);
      settings.putAll(Map.of("bootstrap.servers", args[0], "ssl.truststore.type", "PEM", "ssl.truststore.location", args[1]));
      System.out.println(args[i] + ": " + outcome(args[i], settings));
    }
  }

  private static Map<String, Object> credentials(String mechanism, String secret) {
    if (mechanism.equals("certificate")) {
      return new HashMap<>(Map.of("security.protocol", "SSL", "ssl.keystore.type", "PEM", "ssl.keystore.location", secret));
    }
    Map<String, Object> settings = new HashMap<>(Map.of("security.protocol", "SASL_SSL", "sasl.mechanism", mechanism));
    if (mechanism.equals("OAUTHBEARER")) {
      System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", "file:" + secret);
      settings.put("sasl.oauthbearer.token.endpoint.url", "file:" + secret);
      settings.put("sasl.login.callback.handler.class", OAuthBearerLoginCallbackHandler.class);
      settings.put("sasl.jaas.config", OAuthBearerLoginModule.class.getName() + " required;");
    } else {
      Class<?> module = mechanism.equals("PLAIN") ? PlainLoginModule.class : ScramLoginModule.class;
      settings.put("sasl.jaas.config", "%s required username=\"%s\" password=\"%s\";".formatted(module.getName(), USER, secret));
    }
    return settings;
  }

  private static String outcome(String name, Map<String, Object> settings) throws Exception {
    Map<String, Object> reading = new HashMap<>(settings);
    reading.putAll(Map.of("group.id", name, "auto.offset.reset", "earliest"));
    try (var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer())) {
      var topics = new TreeSet<>(consumer.listTopics().keySet());
      try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
        for (int partition = 0; partition < PARTITIONS; partition++) {
          producer.send(new ProducerRecord<>(TOPIC, partition, null, name)).get();
        }
      }
      consumer.subscribe(List.of(TOPIC));
      List<String> read = new ArrayList<>();
      while (read.size() < PARTITIONS) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          if (record.value().equals(name)) {
            read.add(String.valueOf(record.partition()));
          }
        }
      }
      consumer.commitSync();
      Collections.sort(read);
      return "saw " + String.join(" ", topics) + ", read " + String.join(" ", read);
    } catch (AuthenticationException refusal) {
      return "refused";
    }
  }
}
