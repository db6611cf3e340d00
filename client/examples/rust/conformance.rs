//! The Rust program for the conformance suite in tests/clients.

use std::time::Duration;

use holdfast::{Client, Error, pb::Job};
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

fn handle(job: &Job) -> Result<(), Error> {
    let task = std::str::from_utf8(&job.body)?;
    let kind = field(task, "kind");
    say("start", task);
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
    if args[1] == "work" {
        let mut sigterm = signal(SignalKind::terminate())?;
        let stop = async move { sigterm.recv().await };
        return Ok(hf.work(&args[3], 8, stop, |job, _| handle(job)).await?);
    }
    for line in std::io::stdin().lines() {
        let task = line?;
        hf.enqueue(&args[3], task.as_str()).await?;
        say("added", &task);
    }
    Ok(())
}
