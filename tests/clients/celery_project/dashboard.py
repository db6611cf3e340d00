"""Looks at workers and tasks in Flower, and at a waiting task in the console, with Chromium.

    dashboard.py HOLDFAST [FOLDER FOR SCREENSHOTS]

Flower gets only the broker's URL, and no module of the application.
"""

import shutil
import sys

from case import Shop, result_of
from playwright.sync_api import expect, sync_playwright

from tests.harness import ports
from tests.harness.node import Node
from tests.harness.process import Process
from tests.harness.wait import wait_until

QUIET = ["--disable-background-networking", "--disable-component-update", "--disable-sync",
         "--no-proxy-server"]


def check(shop, flower, console, page, save):
    page.goto(flower)
    for name in ("w1@shop", "w2@shop"):
        expect(page.get_by_role("row").filter(has_text=name)).to_contain_text("Online")
    task = shop["add"].delay(20, 22)
    result_of(task)
    save("workers")
    wait_until(lambda: "SUCCESS" in page.request.get(f"{flower}/task/{task.id}").text())
    page.goto(f"{flower}/tasks")
    row = page.get_by_role("row").filter(has_text=task.id)
    for text in ("add", "SUCCESS", "@shop"):
        expect(row).to_contain_text(text)
    save("tasks")
    page.goto(f"{flower}/task/{task.id}")
    expect(page.locator("body")).to_contain_text("(20, 22)")
    page.goto(f"{flower}/worker/w1@shop")
    expect(page.locator("body")).to_contain_text("Max concurrency")

    waiting = shop["run"].apply_async(["<b>Zoë</b>"], queue="idle", serializer="pickle")
    page.goto(f"{console}/#/queue?queue={shop.queue('idle')}&state=ready")
    expect(page.get_by_role("row").filter(has_text=waiting.id)).to_contain_text(
        f'"task": "run", "id": "{waiting.id}", "args": "[\'<b>Zoë</b>\']"')
    save("console")


def main(holdfast, screenshots=None):
    expect.set_options(timeout=30_000)
    with Node(holdfast, listen_http=ports.ANY_PORT) as node, Shop(node.address) as shop:
        for _ in range(2):
            shop.worker("-E")
        port = ports.reserve_port()
        command = [sys.executable, "-m", "celery", "--broker", shop.settings["broker_url"],
                   "flower", f"--address={ports.HOST}", f"--port={port}"]
        with Process(command) as flower, sync_playwright() as playwright:
            flower.wait_until(lambda: ports.accepts(f"{ports.HOST}:{port}"))
            browser = playwright.chromium.launch(executable_path=shutil.which("chromium"),
                                                 args=QUIET)
            page = browser.new_page()
            check(shop, f"http://{ports.HOST}:{port}", f"http://{node.ports()['http']}", page,
                  lambda name: screenshots and page.screenshot(path=f"{screenshots}/{name}.png"))
            assert "Traceback" not in flower.log.read_text(), flower.log_tail()
    print("Flower shows the workers and the task, and the console shows its arguments.")


if __name__ == "__main__":
    main(*sys.argv[1:])
