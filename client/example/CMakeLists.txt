# A project of its own, outside of the tree: it finds an installed Anel. With pkg-config instead:
#   g++ -std=c++20 push.cpp -o push $(pkg-config --cflags --libs anel)
cmake_minimum_required(VERSION 3.25)
project(anel_example LANGUAGES CXX)
find_package(anel 0.1 REQUIRED)
add_executable(push push.cpp)
target_link_libraries(push PRIVATE anel::client)
add_executable(read read.cpp)
target_link_libraries(read PRIVATE anel::client)
