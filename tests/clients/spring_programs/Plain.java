package plain;

import io.holdfast.spring.HoldfastListener;
import io.holdfast.spring.HoldfastTemplate;
import io.holdfast.spring.HoldfastWorker;
import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** An application without a database. It adds a job, and then starts its worker. */
@SpringBootApplication
public class Plain {
  public static void main(String[] args) {
    var context = SpringApplication.run(Plain.class, "--holdfast.worker.enabled=false");
    context.getBean(HoldfastTemplate.class).enqueue("mail", Map.of("to", "ben"));
    context.getBean(HoldfastWorker.class).start();
  }

  @HoldfastListener("forbidden")
  void run() {}
}
