"""Prints a completion by OpenAI's SDK: python3 openai_client.py ADDRESS"""

import sys

from openai import OpenAI

client = OpenAI(base_url=f"http://{sys.argv[1]}/v1", api_key="none")
question = [{"role": "user", "content": "Count."}]
for chunk in client.chat.completions.create(model="counter", messages=question, stream=True):
    print(chunk.choices[0].delta.content, flush=True)
print("done")
