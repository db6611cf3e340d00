package io.holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.v1.ResultFormat;
import io.holdfast.v1.StepKind;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.http.HttpHeaders;
import org.springframework.http.HttpStatus;
import org.springframework.http.HttpStatusCode;
import org.springframework.web.client.HttpClientErrorException;
import org.springframework.web.client.HttpServerErrorException;
import org.springframework.web.client.RestClientResponseException;
import org.springframework.web.reactive.function.client.WebClientResponseException;

/** What a replay knows of the errors of Spring's HTTP clients. */
class SpringErrorsTest extends WithWorkflow {
  private static final byte[] BODY = "hunter2".getBytes(UTF_8);

  private static HttpHeaders headers() {
    var headers = new HttpHeaders();
    headers.add("Set-Cookie", "hunter2");
    return headers;
  }

  private static Exception notFound() {
    return HttpClientErrorException.create(
        "404 on GET", HttpStatus.NOT_FOUND, "Not Found", headers(), BODY, UTF_8);
  }

  private static HttpStatusCode status(Throwable error) {
    return error instanceof RestClientResponseException rest
        ? rest.getStatusCode() : ((WebClientResponseException) error).getStatusCode();
  }

  @Test
  void errorKeepsItsClassAndStatusButNoHeadersOrBody() {
    for (Exception error : List.of(notFound(),
        new RestClientResponseException("odd", 499, "Odd", headers(), BODY, UTF_8),
        WebClientResponseException.create(429, "Too Many Requests", headers(), BODY, UTF_8))) {
      var row = StoredError.of(new IllegalStateException(error)).row("s").build();
      assertFalse(row.toString().contains("hunter2"));
      assertTrue(StepRows.text(row).contains("\"responseBody\":{}"), StepRows.text(row));
      Throwable copy = StoredError.in(row).rebuild("s").getCause();
      assertEquals(error.toString(), copy.toString());
      assertEquals(status(error), status(copy));
    }
  }

  @Test
  void classNeedNotHaveBeenThrownInThisProcess() {
    String type = "org.springframework.web.client.HttpServerErrorException$BadGateway";
    var row = StepRows.row(StepKind.STEP_KIND_ERROR, "s", ResultFormat.RESULT_FORMAT_JSON,
        "{\"type\": \"" + type + "\", \"missing\": {\"statusCode\": {\"value\": 502}}}");
    Exception copy = StoredError.in(row.build()).rebuild("s");
    assertInstanceOf(HttpServerErrorException.BadGateway.class, copy);
    assertEquals(HttpStatus.BAD_GATEWAY, status(copy));
  }

  @Test
  void handlerThatReadsTheStatusRunsItsStepOnce() {
    try (var log = new Log()) {
      drain(job -> {
        try {
          return job.step("card", String.class, () -> {
            ran.add("card");
            throw notFound();
          });
        } catch (HttpClientErrorException.NotFound error) {
          job.sleep(DAYS, "after " + error.getStatusCode().value());
          return error.getStatusCode().value();
        }
      });
      assertEquals(1, log.with("[replay_may_differ]").size());
      assertEquals(List.of(), log.with("[step_error_class_unknown]"));
    }
    assertEquals(404, result());
    assertEquals(List.of("card"), ran);
  }
}
