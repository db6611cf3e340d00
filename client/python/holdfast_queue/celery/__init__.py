"""A broker for Celery 5.2 and later. Importing this module registers its URLs with kombu.

    import holdfast_queue.celery

    app = Celery("shop", broker="holdfast://10.0.0.1,10.0.0.2,10.0.0.3")

Instead of the import, set `broker_transport = "holdfast_queue.celery:Transport"`.
"""

from kombu.transport import TRANSPORT_ALIASES

from ._transport import Transport
from ._url import SCHEMES

__all__ = ["Transport"]

TRANSPORT_ALIASES.update(dict.fromkeys(SCHEMES, f"{__name__}:Transport"))
