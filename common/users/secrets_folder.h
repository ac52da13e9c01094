// The files of the folder that `dynamoctl secrets create` writes, and that --secrets names.
#pragma once

namespace dynamo::secrets_folder {

// Beside these, the folder has tls.crt, tls.key and ca.crt, as any folder of certificates has.
inline constexpr char kAdminToken[] = "admin-token";
inline constexpr char kUsers[] = "users.yaml";
// The user that a new cluster has. Its login is in a subfolder of that name.
inline constexpr char kFirstUser[] = "app";

// The files of a login, named as the keys of a binding Secret.
inline constexpr char kUserName[] = "username";
inline constexpr char kPassword[] = "password";
inline constexpr char kAccessKeyId[] = "AWS_ACCESS_KEY_ID";
inline constexpr char kAccessKeySecret[] = "AWS_SECRET_ACCESS_KEY";
inline constexpr char kAuthority[] = "ca.crt";

}  // namespace dynamo::secrets_folder
