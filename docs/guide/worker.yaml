
# This host takes jobs, and reaches the database at 127.0.0.1:6432.
meta: {role: worker}
forward: {6432: db}
# A job that fails is tried every 30 s, so the database may be down for eight hours.
delivery-attempts: 1000
