export default function render(job) {
  console.log(`invoice ${job.data.id} is due in ${job.data.due.getUTCFullYear()}`);
}
