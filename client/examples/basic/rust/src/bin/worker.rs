//! Handles jobs until SIGTERM: worker QUEUE...

use std::{collections::HashSet, env, sync::Arc, time::Duration};

use example::{Client, DeleteRequest, Error, FailRequest, Job, Nodes, ReserveRequest};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{Semaphore, watch};
use tokio::task::spawn_blocking;
use tonic::{Code, Status};

/// Put your work here. It may block, and an error or a panic fails the job.
fn handle(job: Job) -> Result<(), Error> {
    println!("started {}", job.id);
    let seconds = String::from_utf8(job.body)?.parse()?;
    std::thread::sleep(Duration::from_secs(seconds));
    println!("finished {}", job.id);
    Ok(())
}

struct Worker {
    nodes: Nodes,
    slots: Semaphore,
    /// Each lease, until its Delete or Fail has returned.
    held: watch::Sender<HashSet<String>>,
    stop: watch::Sender<bool>,
}

impl Worker {
    async fn run(self: Arc<Self>, job: Job) {
        let _slot = self.slots.acquire().await;
        let lease = job.lease.clone();
        let outcome = spawn_blocking(|| handle(job)).await;
        let outcome = outcome.unwrap_or_else(|panic| Err(panic.into()));
        match self.settle(lease.clone(), outcome).await {
            Err(status) if status.code() == Code::Aborted => eprintln!("too late: {status}"),
            Err(status) => eprintln!("rejected: {status}"),
            Ok(()) => {}
        }
        self.held.send_modify(|held| _ = held.remove(&lease));
    }

    async fn settle(&self, lease: String, outcome: Result<(), Error>) -> Result<(), Status> {
        let last = *self.stop.borrow();
        if let Err(error) = outcome {
            let request = FailRequest {
                lease,
                last,
                error: error.to_string(),
                ..Default::default()
            };
            let fail = |mut client: Client, request| async move { client.fail(request).await };
            return self.nodes.call(request, fail).await.map(drop);
        }
        let request = DeleteRequest {
            lease,
            last,
            ..Default::default()
        };
        let delete = |mut client: Client, request| async move { client.delete(request).await };
        self.nodes.call(request, delete).await.map(drop)
    }

    async fn wait_until_idle(&self) {
        _ = self.held.subscribe().wait_for(HashSet::is_empty).await;
    }

    async fn wait_to_cancel(&self, call_name: &str) {
        _ = self.stop.subscribe().wait_for(|stop| *stop).await;
        // A call without a name cannot be taken over, so it stays open for its jobs.
        if call_name.is_empty() {
            self.wait_until_idle().await;
        }
    }

    /// Reads one Reserve call until it ends or the worker cancels it. Stores its name in `request`.
    async fn read(
        self: &Arc<Self>,
        turn: usize,
        request: &mut ReserveRequest,
    ) -> Result<(), Status> {
        let reserve = |mut client: Client, request| async move { client.reserve(request).await };
        let mut call = self.nodes.call_once(turn, request.clone(), reserve).await?;
        // A cancel before the first response would lose the call's name.
        let mut next = call.message().await?;
        while let Some(response) = next {
            request.previous_call = response.call;
            for job in response.jobs {
                let lease = job.lease.clone();
                self.held.send_modify(|held| _ = held.insert(lease));
                tokio::spawn(self.clone().run(job));
            }
            let cancel = self.wait_to_cancel(&request.previous_call);
            next = tokio::select! {
                biased;
                _ = cancel, if !request.stopping => return Ok(()),
                next = call.message() => next?,
            };
        }
        if request.stopping {
            return Ok(());
        }
        Err(Status::unavailable("the call ended"))
    }

    /// Each call takes over from the one before. The last one only waits for the held jobs.
    async fn work(self: &Arc<Self>, mut request: ReserveRequest) -> Result<(), Status> {
        // A stopping worker that holds no job tries each node once.
        let mut tries = self.nodes.count();
        loop {
            request.stopping = *self.stop.borrow();
            request.leases = self.held.borrow().iter().cloned().collect();
            if request.stopping && (request.previous_call.is_empty() || tries == 0) {
                return Ok(());
            }
            tries -= usize::from(request.stopping && request.leases.is_empty());
            let turn = self.nodes.turn();
            match self.read(turn, &mut request).await {
                Ok(()) if request.stopping => return Ok(()),
                Ok(()) => {}
                Err(status) => self.nodes.fail_over(turn, status).await?,
            }
        }
    }
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let request = ReserveRequest {
        queues: env::args().skip(1).collect(),
        slots: env::var("QUEUE_SLOTS").map_or(Ok(1), |slots| slots.parse())?,
        ..Default::default()
    };
    let worker = Arc::new(Worker {
        nodes: Nodes::from_env()?,
        slots: Semaphore::new(request.slots.max(1) as usize),
        held: watch::Sender::default(),
        stop: watch::Sender::default(),
    });
    let (mut sigterm, stop) = (signal(SignalKind::terminate())?, worker.stop.clone());
    tokio::spawn(async move { sigterm.recv().await.map(|()| stop.send_replace(true)) });
    let end = worker.work(request).await;
    worker.wait_until_idle().await;
    Ok(end?)
}
