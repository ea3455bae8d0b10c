import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Sends jobs at the defaults of Kafka's Java client: see ordered_queue.go. */
public class Send {
    public static void main(String[] args) throws InterruptedException {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0]);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (String topic : Arrays.copyOfRange(args, 2, args.length)) {
                for (String job : args[1].split(",")) {
                    try {
                        producer.send(new ProducerRecord<>(topic, job.split(":")[0], job)).get();
                    } catch (ExecutionException e) {
                        System.out.println("refused " + topic + " " + e.getCause());
                    }
                }
            }
        }
    }
}
