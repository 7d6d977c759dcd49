# The unit tests of the programs share one program, which saves build time. Each folder runs its own cases.
anel_unit_program(unit_programs shared anel anel/gateway anel/send aneld aneld/feed aneld/monitoring aneld/page
                  USES anel_commands anel_no_nats aneld_node sync_hooks)
