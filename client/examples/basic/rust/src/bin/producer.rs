//! Adds a job for each body: producer QUEUE BODY...

use example::{Client, EnqueueRequest, Error, Nodes};
use uuid::Uuid;

#[tokio::main]
async fn main() -> Result<(), Error> {
    let mut arguments = std::env::args().skip(1);
    let queue = arguments.next().ok_or("usage: producer QUEUE BODY...")?;
    let nodes = Nodes::from_env()?;
    for body in arguments {
        let request = EnqueueRequest {
            queue: queue.clone(),
            body: body.into(),
            dedup_key: Uuid::new_v4().to_string(), // With this key, a repeat adds no second job.
            ..Default::default()
        };
        let enqueue = |mut client: Client, request| async move { client.enqueue(request).await };
        println!("added {}", nodes.call(request, enqueue).await?.id);
    }
    Ok(())
}
