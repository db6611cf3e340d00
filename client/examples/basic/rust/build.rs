fn main() -> std::io::Result<()> {
    println!("cargo::rerun-if-changed=basic.proto");
    tonic_prost_build::configure()
        .build_server(false)
        .compile_protos(&["basic.proto"], &["."])
}
