package plain;

import io.holdfast.spring.ClientCustomizer;
import io.holdfast.spring.HoldfastListener;
import io.holdfast.spring.HoldfastTemplate;
import io.holdfast.spring.HoldfastWorker;
import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/** An application without a database. It adds a job, and starts its worker with a bad token. */
@SpringBootApplication
public class Plain {
  private static volatile String token = System.getenv("HOLDFAST_TOKEN");

  public static void main(String[] args) {
    var context = SpringApplication.run(Plain.class, "--holdfast.worker.enabled=false");
    context.getBean(HoldfastTemplate.class).enqueue("mail", Map.of("to", "ben"));
    token = "wrong";
    context.getBean(HoldfastWorker.class).start();
  }

  @Bean
  ClientCustomizer tokens() {
    return builder -> builder.tokenSource(() -> token);
  }

  @HoldfastListener("mail")
  void run() {}
}
