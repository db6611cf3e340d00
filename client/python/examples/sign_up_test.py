"""A user's own tests, with a fake and with real nodes."""

from holdfast_queue import FakeHoldfast, Worker


def sign_up(hf, name):
    hf.enqueue("mail", {"to": name}, delay="1h")


def test_sign_up_sends_a_mail_an_hour_later():
    hf, sent = FakeHoldfast(), []
    worker = Worker(hf)
    worker.job("mail")(lambda job: sent.append(job.data["to"]))

    sign_up(hf, "anna")
    assert [job.data for job in hf.jobs("mail")] == [{"to": "anna"}]

    hf.advance("1h")
    hf.drain(worker)  # runs what is ready, in this thread
    assert sent == ["anna"]


def test_sign_up_reaches_a_real_node(holdfast_node):
    hf = holdfast_node.client()
    sign_up(hf, "anna")
    assert hf.get_queue("mail").counts.delayed == 1


def test_sign_up_sends_a_mail(holdfast_node_with_clock):
    node = holdfast_node_with_clock
    hf, sent = node.client(), []
    worker = Worker(hf)
    worker.job("mail")(lambda job: sent.append(job.data["to"]))

    sign_up(hf, "anna")
    result = node.drain(worker)  # skips the hour, and any retries
    assert (result.done, result.failed, sent) == (1, 0, ["anna"])
