//! The Rust program for the conformance suite in tests/clients.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use holdfast::{Client, Error, pb::Job, pb::JobSpec};
use tokio::signal::unix::{SignalKind, signal};

fn field<'a>(task: &'a str, name: &str) -> &'a str {
    let words = task
        .split(|c| "{}\":, ".contains(c))
        .filter(|word| !word.is_empty());
    words.skip_while(|word| *word != name).nth(1).expect(name)
}

fn say(event: &str, task: &str) {
    println!(r#"{{"event": "{event}", "n": {}}}"#, field(task, "n"));
}

/// Has the kinds of tests/clients/endings.py.
fn misbehave(kind: &str, lost: &AtomicBool) -> Result<(), Error> {
    match kind {
        "hang" => std::thread::sleep(Duration::from_secs(3600)),
        "give_up" => {
            while !lost.load(Relaxed) {
                std::thread::sleep(Duration::from_millis(10));
            }
        }
        "caused" => {
            let mut error = tonic::Status::internal("outer");
            error.set_source(std::sync::Arc::new(std::io::Error::other("inner")));
            return Err(error.into());
        }
        "garbled" => return Err(format!("garbled {}", "é".repeat(40 << 20)).into()),
        "panic_value" => std::panic::panic_any(7),
        _ => {}
    }
    Ok(())
}

fn handle(job: &Job, lost: &AtomicBool) -> Result<(), Error> {
    let task = std::str::from_utf8(&job.body)?;
    let kind = field(task, "kind");
    say("start", task);
    misbehave(kind, lost)?;
    let ms = if kind == "slow" {
        3000
    } else {
        field(task, "ms").parse()?
    };
    std::thread::sleep(Duration::from_millis(ms));
    if kind == "poison" || (kind == "fail_once" && job.attempts == 1) {
        say("failed", task);
        panic!("{kind}");
    }
    say("done", task);
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let args: Vec<String> = std::env::args().collect();
    let hf = Client::new(&args[2], None)?;
    if args[1] == "unique" {
        let job = JobSpec {
            dedup_key: "key".into(),
            ..Default::default()
        };
        let result = hf.enqueue_with_result(&args[3], job).await?;
        let (id, duplicate) = (result.job_id, result.deduplicated);
        println!(r#"{{"id": {id}, "duplicate": {duplicate}}}"#);
        return Ok(());
    }
    if args[1] == "hurry" {
        let (limit, stop) = (Duration::from_secs(2), std::future::pending::<()>());
        return Ok(hf
            .work_with_timeout(&args[3], 8, limit, stop, handle)
            .await?);
    }
    if args[1] == "work" {
        let mut sigterm = signal(SignalKind::terminate())?;
        let stop = async move { sigterm.recv().await };
        return Ok(hf.work(&args[3], 8, stop, handle).await?);
    }
    for line in std::io::stdin().lines() {
        let task = line?;
        hf.enqueue(&args[3], task.as_str()).await?;
        say("added", &task);
    }
    Ok(())
}
