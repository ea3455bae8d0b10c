package shop;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.annotation.DltHandler;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;

/** Bills the orders, with retry topics at their defaults. It fails on the order "bad". */
@SpringBootApplication
public class Billing {
  public static void main(String[] args) {
    SpringApplication.run(Billing.class, args);
  }

  @RetryableTopic
  @KafkaListener(topics = "shop.orders", groupId = "billing")
  void bill(String order) {
    if (order.equals("bad")) {
      throw new IllegalStateException("this order cannot be billed");
    }
    System.out.println("billed " + order);
  }

  @DltHandler
  void giveUp(String order) {
    System.out.println("gave up " + order);
  }
}
