import io.holdfast.Client;

public class MailProducer {
  public static void main(String[] args) {
    try (Client hf = Client.fromEnvironment().build()) {
      var mail = new Mail(args.length > 0 ? args[0] : "anna");
      System.out.println("added job " + hf.enqueue("mail", mail).id());
    }
  }
}
