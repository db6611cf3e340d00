//! Adds a job for each body: producer QUEUE BODY...

use example::{Client, EnqueueRequest, Error, Nodes};
use uuid::Uuid;

#[tokio::main]
async fn main() -> Result<(), Error> {
    let mut arguments = std::env::args().skip(1);
    let queue = arguments.next().ok_or("usage: producer QUEUE BODY...")?;
    let mut nodes = Nodes::from_env()?;
    for body in arguments {
        let request = EnqueueRequest {
            queue: queue.clone(),
            body: body.into(),
            dedup_key: Uuid::new_v4().to_string(), // With this key, a repeat adds no second job.
            ..Default::default()
        };
        println!("added {}", nodes.call(request, Client::enqueue).await?.id);
    }
    Ok(())
}
