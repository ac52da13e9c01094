"""A shop that takes orders, and confirms each one when the trigger reports it. It places one order itself at each start.

    POST /orders     stores the body as the article of a new order
    POST /changes    is for the trigger

The SDK finds the store and its credentials in the environment.
"""

import http.server
import json
import uuid

import boto3

orders = boto3.resource("dynamodb").Table("shop-orders")


def place(article: str) -> None:
    order = uuid.uuid4().hex[:8]
    orders.put_item(Item={"id": order, "article": article})
    print(f"order {order} is placed")


def confirm(order: str) -> None:
    """A trigger may repeat a record, so this does the same each time."""
    orders.update_item(Key={"id": order}, UpdateExpression="SET confirmed = :yes", ExpressionAttributeValues={":yes": True})
    print(f"order {order} is confirmed")


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path == "/orders":
            place(body.decode())
        elif self.path == "/changes":
            for record in json.loads(body)["Records"]:
                confirm(record["dynamodb"]["Keys"]["id"]["S"])
        else:
            self.send_error(404)
            return
        self.send_response(204)
        self.end_headers()

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        pass


orders.wait_until_exists(WaiterConfig={"Delay": 1, "MaxAttempts": 300})
print(f"earlier orders: {orders.scan(Select='COUNT')['Count']}")
server = http.server.HTTPServer(("", 8080), Handler)
place("milk")
server.serve_forever()
