// libcurl takes PEM only as paths, and hands the files to GnuTLS as they are. So it gets a copy in
// memory of each file that has anything else than the plain blocks that it needs.

internal import CGnuTLS
internal import Glibc
internal import Synchronization

/// The PEM files of an HTTPS client, as paths that libcurl can read until the process ends.
package struct CurlFiles: Sendable {
    package private(set) var caFile: String?
    package private(set) var certificateFile: String?
    package private(set) var keyFile: String?

    /// Reads each file once, so it may be a pipe.
    ///
    /// - Parameter keyFile: Nil if the certificate's file has the key.
    /// - Throws: With the name of the file that cannot be used, and why.
    package init(caFile: String?, certificateFile: String?, keyFile: String?) throws(TLSError) {
        if let caFile {
            let file = try PEMFile(fileOrPipe: caFile)
            _ = try Certificates(file)
            let authorities = file.authorities(forClients: false)
            guard !authorities.isEmpty else {
                throw TLSError("the trust settings in \(caFile) allow no CA to verify servers")
            }
            self.caFile = Self.path(of: authorities, from: file)
        }
        guard let certificateFile else { return }
        let certificate = try PEMFile(fileOrPipe: certificateFile)
        var key = certificate
        if let keyFile, keyFile != certificateFile { key = try PEMFile(fileOrPipe: keyFile) }
        _ = try Identity((certificate, key), as: .client)
        self.certificateFile = Self.path(of: certificate.chain, from: certificate)
        self.keyFile = Self.path(of: Array(key.key ?? []) + "\n".utf8, from: key)
    }

    /// The path for a file of CAs that may be replaced while the process runs. A file that cannot
    /// be used keeps its own path, so that the request fails with the error of libcurl.
    package static func authorities(in path: String) -> String {
        var status = stat()
        guard stat(path, &status) == 0 else { return path }
        let version =
            [Int(truncatingIfNeeded: status.st_ino), status.st_ctim.tv_sec]
            + [status.st_ctim.tv_nsec, status.st_size]
        return known.withLock { known in
            if let entry = known[path], entry.version == version { return entry.path }
            guard let file = try? PEMFile(path) else { return path }
            let usable = Self.path(of: file.authorities(forClients: false), from: file)
            known[path] = (version, usable)
            return usable
        }
    }

    private static let known = Mutex<[String: (version: [Int], path: String)]>([:])
    /// The descriptor of each copy, by its content, so that a file that is only touched costs none.
    private static let copies = Mutex<[[UInt8]: Int32]>([:])

    /// Where the system offers no files in memory, libcurl reads the original.
    private static func path(of text: [UInt8], from file: PEMFile) -> String {
        var status = stat()
        let isRegular = stat(file.path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        if isRegular, text == file.bytes { return file.path }
        let descriptor = copies.withLock { copies in
            if let descriptor = copies[text] { return descriptor }
            let closeOnExec: UInt32 = 1
            let descriptor = memfd_create("pem", closeOnExec)
            guard write(descriptor, text, text.count) == text.count else {
                close(descriptor)
                return -1
            }
            copies[text] = descriptor
            return descriptor
        }
        let path = "/proc/self/fd/\(descriptor)"
        return access(path, R_OK) == 0 ? path : file.path
    }
}
