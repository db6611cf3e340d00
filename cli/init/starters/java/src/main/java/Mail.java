/** The data of a job. It travels as JSON. */
public record Mail(String to) {}
