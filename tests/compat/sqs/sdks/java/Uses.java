import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.sqs.SqsAsyncClient;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.MessageAttributeValue;
import software.amazon.awssdk.services.sqs.model.QueueDoesNotExistException;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchRequestEntry;

/** Runs the Java SDK, which verifies every digest, against the endpoint in its argument. */
public final class Uses {
  public static void main(String[] arguments) {
    String endpoint = arguments[0];
    SqsClient sqs =
        SqsClient.builder().endpointOverride(URI.create(endpoint)).region(Region.US_EAST_1).build();
    var builder = SqsAsyncClient.builder().endpointOverride(URI.create(endpoint));
    try (sqs; SqsAsyncClient async = builder.region(Region.EU_WEST_1).build()) {
      roundTrip(sqs);
      missingQueue(sqs);
      fifo(async);
    }
  }

  private static void roundTrip(SqsClient sqs) {
    String url = sqs.createQueue(r -> r.queueName("shop-java")).queueUrl();
    String body = "grüße 😀\r\n";
    SdkBytes bytes = SdkBytes.fromByteArray(new byte[] {0, 1, -1});
    var attributes = Map.of(
        "Z", MessageAttributeValue.builder().dataType("String").stringValue("ü").build(),
        "n", MessageAttributeValue.builder().dataType("Number.int").stringValue("42").build(),
        "b", MessageAttributeValue.builder().dataType("Binary.gif").binaryValue(bytes).build());
    var sent = sqs.sendMessage(
        r -> r.queueUrl(url).messageBody(body).messageAttributes(attributes));
    Message first =
        sqs.receiveMessage(r -> r.queueUrl(url).messageAttributeNames("All")).messages().get(0);
    expect(UUID.fromString(sent.messageId()).toString(), first.messageId());
    expect(body, first.body());
    expect(attributes, first.messageAttributes());
    sqs.changeMessageVisibility(
        r -> r.queueUrl(url).receiptHandle(first.receiptHandle()).visibilityTimeout(0));
    Message second = sqs.receiveMessage(r -> r.queueUrl(url).messageAttributeNames("n")
        .messageSystemAttributeNamesWithStrings("All")).messages().get(0);
    expect(Map.of("n", attributes.get("n")), second.messageAttributes());
    expect("2", second.attributesAsStrings().get("ApproximateReceiveCount"));
    sqs.deleteMessage(r -> r.queueUrl(url).receiptHandle(second.receiptHandle()));
    var queue = sqs.getQueueAttributes(r -> r.queueUrl(url).attributeNamesWithStrings("All"));
    expect("0", queue.attributesAsStrings().get("ApproximateNumberOfMessagesNotVisible"));
  }

  private static void missingQueue(SqsClient sqs) {
    try {
      throw new AssertionError(sqs.getQueueUrl(r -> r.queueName("shop-none")));
    } catch (QueueDoesNotExistException e) {
      expect("AWS.SimpleQueueService.NonExistentQueue", e.awsErrorDetails().errorCode());
    }
  }

  private static void fifo(SqsAsyncClient sqs) {
    String url = sqs.createQueue(r -> r.queueName("shop-java.fifo")
        .attributesWithStrings(Map.of("FifoQueue", "true"))).join().queueUrl();
    List<String> bodies = List.of("a", "b", "c");
    var entries = bodies.stream().map(body -> SendMessageBatchRequestEntry.builder().id(body)
        .messageBody(body).messageGroupId("anna").messageDeduplicationId(body).build()).toList();
    expect(List.of(), sqs.sendMessageBatch(r -> r.queueUrl(url).entries(entries)).join().failed());
    // The same attempt id gets the same messages.
    for (int i = 0; i < 2; i++) {
      var answer = sqs.receiveMessage(
          r -> r.queueUrl(url).maxNumberOfMessages(10).receiveRequestAttemptId("poll-1")).join();
      expect(bodies, answer.messages().stream().map(Message::body).toList());
    }
  }

  private static void expect(Object expected, Object actual) {
    if (!expected.equals(actual)) {
      throw new AssertionError("expected " + expected + ", got " + actual);
    }
  }
}
