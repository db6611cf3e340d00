// A handler whose follow-up can hold an instance of a class with toJSON.

class Money {
  #euros = 5;

  toJSON() {
    return `${this.#euros} EUR`;
  }
}

export default function handle(job) {
  job.followUp(`${job.queue}.next`, { sums: [job.data === 'plain' ? new Date(0) : new Money()] });
}
