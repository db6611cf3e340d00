"""Assertions about the guards of push settings."""

import json
from typing import Any

from tests.api.warnings.warning_case import WarningCase


class PushCase(WarningCase):
    def push_guarded(self, code: str, method: str, /, **fields: Any) -> str:
        """The call changes queue q only if it accepts the code. Its repeat needs no acceptance."""
        before = self.post("Push/GetPush", queue="q", show_secrets=True)
        _, error = self.post(f"Push/{method}", queue="q", **fields)
        self.assertIn("WARNING_REJECTED", json.dumps(error))
        self.assertIn(code, error["message"])
        self.assertEqual(self.post("Push/GetPush", queue="q", show_secrets=True), before)
        status, response = self.post(f"Push/{method}?accept={code}", queue="q", **fields)
        self.assertEqual((status, response.get("warnings", [])), (200, []), response)
        self.assertNotEqual(self.post("Push/GetPush", queue="q", show_secrets=True), before)
        self.assertEqual(self.quiet(f"Push/{method}", queue="q", **fields)["version"],
                         response["version"])
        return str(error["message"])
