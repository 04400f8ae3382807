"""The tools of a support agent. They contain no business rules: those are in policies/."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from decimal import Decimal
from typing import TypedDict

import psycopg

from quorum_gate import Gate, NotDone

gate = Gate()  # QGATE_ENDPOINT, QGATE_API_KEY


class Contact(TypedDict):
    id: int
    phone: str


@gate.guard("shop.refund", hold="raise")
def refund(ticket: str, order_id: str, amount: Decimal) -> str:
    """Pays back a part of an order. Each support ticket can have one refund."""
    with transaction() as db:
        db.execute(
            "insert into refunds (ticket, order_id, amount) values (%s, %s, %s)",
            (ticket, order_id, amount),
        )
    return f"Refunded {amount} of order {order_id}."


@gate.guard("shop.mail", hold="raise")
def send_mail(order_id: str, to: list[str], subject: str, body: str) -> str:
    """Queues a mail about an order."""
    with transaction() as db:
        db.execute(
            "insert into outbox (order_id, recipients, subject, body) values (%s, %s, %s, %s)",
            (order_id, to, subject, body),
        )
    return f"Queued a mail to {', '.join(to)}."


@gate.guard("shop.customers", hold="raise")
def update_customers(records: list[Contact]) -> str:
    """Sets the phone numbers of customers."""
    with transaction() as db:
        db.executemany("update customers set phone = %(phone)s where id = %(id)s", records)
        return f"Updated {db.rowcount} customers."


@contextmanager
def transaction() -> Iterator[psycopg.Cursor]:
    """Commits the block, or tells the gate that the database refused it.

    `NotDone` gives a call's amount back to its budgets. Any other error, such as a connection that
    broke during the commit, leaves the call in doubt and its amount booked.
    """
    try:
        with psycopg.connect(os.environ["SHOP_DATABASE"]) as connection:
            yield connection.cursor()
    except (psycopg.DataError, psycopg.IntegrityError) as error:
        raise NotDone(f"the database refused it: {error.diag.message_primary}") from error
