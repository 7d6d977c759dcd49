"""Changes the balance of an account, and never overdraws it, however many copies of this program run at once.

Usage: account.py NODES FEEDS ACCOUNT AMOUNT    A negative amount is a withdrawal. docs/guides/conditional-append.md has the limits.
"""

import re
import sys
import uuid

import anel

nodes, feeds, account, amount = sys.argv[1:]
with anel.Client(nodes) as client:
    while True:
        version = balance = 0
        with anel.Reader(feeds, grep=f"{account}/", follow=False) as reader:
            for message in reader:
                if event := re.match(re.escape(account.encode()) + rb"/(\d+) balance=(\d+) ", message.payload):
                    version, balance = map(int, event.groups())
        balance += int(amount)
        if balance < 0:
            sys.exit("insufficient funds")
        key = f"{account}/{version + 1}"
        try:
            # Without the unique id, two equal withdrawals would look like one and its retry, and both would succeed.
            client.send(f"{key} balance={balance} attempt={uuid.uuid4()}", idempotency_key=key)
            break
        except anel.IdempotencyConflict:
            continue  # another writer stored this version first, so read it and decide again
print(key, balance)
