//! Handles jobs until SIGTERM: worker QUEUE

use std::time::Duration;

use example::{Client, DeleteRequest, Error, FailRequest, Job, Nodes, ReserveRequest};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::{JoinHandle, spawn_blocking};
use tonic::{Code, Status};

/// Put your work here. It may block, and an error or a panic fails the job.
fn handle(job: Job) -> Result<(), Error> {
    println!("started {}", job.id);
    let seconds = String::from_utf8(job.body)?.parse()?;
    std::thread::sleep(Duration::from_secs(seconds));
    println!("finished {}", job.id);
    Ok(())
}

/// Handles a job and settles it. With `last`, a stopping worker gets no further job.
async fn run(nodes: &mut Nodes, job: Job, stop: &JoinHandle<Option<()>>) -> Result<(), Status> {
    let lease = job.lease.clone();
    let outcome = spawn_blocking(|| handle(job)).await;
    let last = stop.is_finished();
    let settled = if let Err(error) = outcome.unwrap_or_else(|panic| Err(panic.into())) {
        let request = FailRequest {
            lease,
            error: error.to_string(),
            last,
            ..Default::default()
        };
        nodes.call(request, Client::fail).await.map(drop)
    } else {
        let request = DeleteRequest {
            lease,
            last,
            ..Default::default()
        };
        nodes.call(request, Client::delete).await.map(drop)
    };
    match settled {
        Err(status) if status.code() == Code::Aborted => eprintln!("too late: {status}"),
        settled => settled?,
    }
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let request = ReserveRequest {
        queues: std::env::args().skip(1).collect(),
        ..Default::default()
    };
    let mut nodes = Nodes::from_env()?;
    let mut sigterm = signal(SignalKind::terminate())?;
    let mut stop = tokio::spawn(async move { sigterm.recv().await });
    // Only the waits give way to `stop`, so a running job is always settled.
    loop {
        let mut responses = tokio::select! {
            _ = &mut stop => return Ok(()),
            call = nodes.call(request.clone(), Client::reserve) => call?,
        };
        let status = loop {
            let response = tokio::select! {
                _ = &mut stop => return Ok(()),
                response = responses.message() => response,
            };
            match response {
                Ok(Some(response)) => {
                    for job in response.jobs {
                        run(&mut nodes, job, &stop).await?;
                    }
                }
                Ok(None) => break Status::unavailable("the call ended"),
                Err(status) => break status,
            }
        };
        nodes.fail_over(status).await?;
    }
}
