# The models, checked with Spin; `run.sh large` is for people with time.
foreach(name small breaks)
  anel_test(${name} TIER release COMPILES PACKAGES model COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh ${name})
endforeach()
