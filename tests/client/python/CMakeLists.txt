# The Python package of client/python: its session without sockets, its calls, rings that are killed and paused, and
# programs that are interrupted, fork, or end without a word.
anel_test(python_session)
anel_test(python_units)
anel_test(python_outages)
anel_test(python_client)
anel_test(python_program)
anel_test(python_faults TIER full)
anel_test(python_logging TIER full PACKAGES python3-gunicorn)
anel_test(python_hosts TIER release
          PACKAGES python3-gunicorn uwsgi-plugin-python3 python3-uvicorn python3-celery python3-rq redis-tools)
set(relay ${python} ${CMAKE_CURRENT_SOURCE_DIR}/relay_test.py --verbose)
anel_test(relay_sqlite TIER full PACKAGES git COMMAND ${relay} SQLite)
anel_test(relay_postgresql TIER full PACKAGES git postgresql COMMAND ${relay} PostgreSQL)
anel_test(relay_standby TIER full PACKAGES postgresql iproute2 COMMAND ${relay} Network.test_a_standby_takes_over_from_a_dead_machine)
