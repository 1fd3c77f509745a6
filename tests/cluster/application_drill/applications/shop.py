"""A Django shop with sessions and a cache in Redis, whose invoices a Celery worker writes.

python shop.py serve|work
"""

import os
import sys
from pathlib import Path

import django
from celery import Celery
from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore
from django.core.cache import cache
from django.core.management import call_command
from django.http import HttpResponse, HttpResponseNotFound
from django.urls import path
from redis.backoff import NoBackoff
from redis.retry import Retry
from redis.sentinel import Sentinel, SentinelConnectionPool

HOST = "127.0.0.1"
PASSWORD = os.environ["PASSWORD"]
SENTINELS = [(HOST, int(port)) for port in os.environ["SENTINEL_PORTS"].split()]
SENTINEL_OPTIONS = {"retry": Retry(NoBackoff(), 0)}
URL = f"redis://:{PASSWORD}@{HOST}:{os.environ['REDIS_PORT']}"
INVOICES = Path("invoices")


class MasterPool(SentinelConnectionPool):
    """Lets Django's cache, which knows only URLs, find the master through Sentinel."""

    @classmethod
    def from_url(cls, _, **options):
        return cls("mymaster", Sentinel(SENTINELS, sentinel_kwargs=SENTINEL_OPTIONS), db=1, password=PASSWORD, **options)


settings.configure(
    SECRET_KEY="drill",
    ALLOWED_HOSTS=[HOST],
    ROOT_URLCONF=__name__,
    CACHES={
        "default": {
            "BACKEND": "django.core.cache.backends.redis.RedisCache",
            "LOCATION": f"{URL}/1",
            "OPTIONS": {"pool_class": MasterPool} if SENTINELS else {},
        }
    },
    LOGGING={
        "version": 1,
        "handlers": {"console": {"class": "logging.StreamHandler"}},
        "root": {"handlers": ["console"]},
    },
)
django.setup()

broker = ";".join(f"sentinel://:{PASSWORD}@{host}:{port}" for host, port in SENTINELS) or URL
celery = Celery("shop", broker=broker)
celery.conf.update(
    broker_connection_max_retries=None,
    # By default, Celery keeps the tasks that a disconnected worker had fetched for an hour.
    broker_transport_options={"master_name": "mymaster", "sentinel_kwargs": SENTINEL_OPTIONS, "visibility_timeout": 5},
    task_acks_late=True,
)


@celery.task(name="write_invoice")
def write_invoice(number):
    (INVOICES / str(number)).touch()


def order(request, number):
    if request.method == "POST":
        session = SessionStore()
        session["order"] = number
        session.create()
        cache.set(f"customer:{number}", session.session_key, timeout=3600)
        write_invoice.delay(number)
        return HttpResponse()
    if not (INVOICES / str(number)).exists():
        return HttpResponseNotFound("The order has no invoice.")
    return HttpResponse(f"result {SessionStore(cache.get(f'customer:{number}')).get('order')}")


urlpatterns = [path("<int:number>", order)]

if __name__ == "__main__":
    INVOICES.mkdir(exist_ok=True)
    if sys.argv[1] == "work":
        celery.worker_main(["worker", "--concurrency=2"])
    else:
        call_command("runserver", f"{HOST}:{os.environ['HTTP_PORT']}", "--noreload", "--skip-checks")
