# `cmake --install`: the programs, their manual pages and completions, a systemd unit and a configuration.
# `cpack` makes the Debian package `dynamo` of the same files.
set(installed_programs dynamo-node dynamoctl dynamo-bench)
install(TARGETS ${installed_programs} RUNTIME DESTINATION bin)
# Whatever the umask of the build is, the service can read its configuration.
set(CMAKE_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS
  OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS ${CMAKE_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS})
configure_file(install.cmake.in install.cmake @ONLY)
install(SCRIPT "${CMAKE_CURRENT_BINARY_DIR}/install.cmake")
install(FILES dynamo.sysusers DESTINATION lib/sysusers.d RENAME dynamo.conf)

# --- Debian package --------------------------------------------------------------

cmake_host_system_information(RESULT distribution QUERY DISTRIB_INFO)
# Ends in "~deb12": an upgrade to the next Debian replaces a package by the one that was built for it.
set(debian_revision "1~deb${distribution_VERSION_ID}")
set(debian_version "${PROJECT_VERSION}-${debian_revision}")
configure_file(debian/changelog.in changelog @ONLY)
install(FILES debian/copyright DESTINATION share/doc/dynamo COMPONENT debian EXCLUDE_FROM_ALL)
install(CODE "
  execute_process(COMMAND gzip -9nc \"${CMAKE_CURRENT_BINARY_DIR}/changelog\"
    OUTPUT_FILE \"${CMAKE_CURRENT_BINARY_DIR}/changelog.Debian.gz\" COMMAND_ERROR_IS_FATAL ANY)"
  COMPONENT debian EXCLUDE_FROM_ALL)
install(FILES "${CMAKE_CURRENT_BINARY_DIR}/changelog.Debian.gz"
  DESTINATION share/doc/dynamo COMPONENT debian EXCLUDE_FROM_ALL)

set(CPACK_GENERATOR DEB)
set(CPACK_INSTALL_CMAKE_PROJECTS "${PROJECT_BINARY_DIR};dynamo;ALL;/;${PROJECT_BINARY_DIR};dynamo;debian;/")
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_CONTACT "Dynamo maintainers <maintainers@dynamo.invalid>")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_RELEASE "${debian_revision}")
set(CPACK_DEBIAN_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_DEPENDS "systemd | systemd-standalone-sysusers | systemd-sysusers")
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "ca-certificates") # For backups in S3.
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION
"replicated key-value store that stays writable
Amazon's Dynamo: a key-value store without a master, which accepts writes
while nodes are down and keeps concurrent writes as siblings. Clients use the
key-value part of Riak's interface, over HTTP or Protocol Buffers.
.
The service is started on 127.0.0.1 as a node without a cluster. To use it
alone, run: dynamoctl cluster create --members 127.0.0.1:8099
For several nodes, run dynamoctl secrets create, set secrets and listen-address
in /etc/dynamo/dynamo.yaml on each, restart the service, and name all of them
as members.")
set(scripts "${CMAKE_CURRENT_SOURCE_DIR}/debian")
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA
  "${scripts}/conffiles;${scripts}/postinst;${scripts}/prerm;${scripts}/postrm")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
include(CPack)
