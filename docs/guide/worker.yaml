
# This host runs a worker, which reaches the database at 127.0.0.1:6432.
meta: {role: worker}
forward: {6432: db}
