# The unit tests that run in the first tier share one program, which saves build time. Each folder runs its own cases.
anel_unit_program(unit_store backup erase keys read repair retention verify IN_MEMORY USES ledger_fixtures)
anel_test(unit.on_disk TIER full COMMAND unit_store --run_test=!@backups:!@updates)
